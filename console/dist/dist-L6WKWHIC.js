import{a}from"./chunk-L3J5PSKP.js";import"./chunk-G6RCIXPB.js";import"./chunk-AZJY42WT.js";export{a as parser};
